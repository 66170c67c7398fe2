# These tests start first, so that no core idles at the end of a run. The cost is roughly their time in seconds.
# ctest measures the others for its next run, and ignores names that a build does not have.
set_tests_properties(
  embed.the_examples_build_against_an_installed_copy_and_run jobs.commands operations.demo operations.page released.sources
  PROPERTIES COST 100)
set_tests_properties(
  alerts.channels all_protocols.tshark_shows_the_fields_that_the_parser_reads assessment.servers
  cluster.faults operations.on_call tracing.nodes
  format_diff.the_diff_is_empty_exactly_if_the_identities_are_equal inference.floors learning.findings learning.loop_test
  operations.cluster_port operations.tools packaging.installed packaging.subproject privacy.erasure_test released.files
  released.state released.state_0_4
  PROPERTIES COST 30)

# These train or score models on whole collections. `./dev test --label-exclude long` leaves them out.
set_tests_properties(
  anomalies.accuracy faithfulness.removing_the_highest_bytes_costs_twice_as_much_as_removing_random_ones
  labelled_traffic.all_labelled_flows_are_found labelled_traffic.flows_of_unseen_sources_are_named_correctly_or_not_at_all
  PROPERTIES COST 30 LABELS long)
