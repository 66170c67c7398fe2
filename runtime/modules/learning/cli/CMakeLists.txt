# Without a node, the commands read the gates from the tables of rollouts.
troupe_commands(troupe_learning_commands SOURCES local_workspace.cpp finding_report.cpp learning_commands.cpp
  LIBRARIES troupe_learning troupe_rollouts)
