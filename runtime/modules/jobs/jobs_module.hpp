#pragma once

#include <troupe/jobs.hpp>
#include <troupe/node.hpp>

#include <vector>

// It needs <troupe/module.hpp>, and with that CAF.
extern template troupe::jobs_handle& troupe::detail::find_module(const module_list&);

namespace troupe::jobs {

/// The modules for a process that only runs a job: those that need or use "jobs", with all that they rest
/// on. The others keep their declarations, such as their tables, but open no port and consume no topic.
[[nodiscard]] std::vector<module_definition> modules_for_jobs(
    std::vector<module_definition> modules);

/// Makes `job_run::should_stop` true, as the stop of the node does.
void ask_jobs_to_stop(jobs_handle& module);

}  // namespace troupe::jobs
