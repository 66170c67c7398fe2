# These tests start first, so that no core idles at the end of a run. The cost is roughly their time in seconds.
# ctest measures the others for its next run, and ignores names that a build does not have.
set_tests_properties(
  embed.the_examples_build_against_an_installed_copy_and_run jobs.commands operations.demo operations.page released.sources
  PROPERTIES COST 100)
set_tests_properties(
  alerts.channels all_protocols.tshark_shows_the_fields_that_the_parser_reads assessment.servers
  chaos.a_hundred_simulated_clusters_keep_all_rules chaos.random_services_and_groups_behave_as_their_models_say
  format_diff.the_diff_is_empty_exactly_if_the_identities_are_equal inference.floors learning.findings learning.loop_test
  operations.cluster_port operations.tools packaging.installed packaging.subproject privacy.erasure_test released.files
  released.state simulation_kit.gives_each_response_that_the_model_of_a_service_predicts
  PROPERTIES COST 30)
