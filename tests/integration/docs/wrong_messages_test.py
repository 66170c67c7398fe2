"""wrong_messages_test.py COMPILER FLAG...: each mistake with the messages of an actor is one short error."""
import re
import subprocess
import sys
import unittest

PRELUDE = """#include <troupe/actors.hpp>
#include <troupe/cluster.hpp>
template <int> struct other {};
struct room { using requests = troupe::one_of<int, char>; void operator()(int); long operator()(char) const; };
struct single { int operator()(const int&); };
struct lacking { using requests = troupe::one_of<int, other<0>>; void operator()(int); };
struct demanding { explicit demanding(int*); void operator()(int); };
struct owner { explicit owner(std::unique_ptr<int>); void operator()(int); };
struct hasty { troupe::failure_policy on_failure; void operator()(int); };
struct changer { using requests = troupe::one_of<int>; void operator()(int);
                 void operator()(troupe::actor_end&, troupe::call_context&); };
struct taker { void operator()(std::unique_ptr<int>); };
void use(troupe::actor_ref<room> several, troupe::actor_ref<single> one, std::chrono::seconds time,
         troupe::call_context& context, troupe::cluster_node& node) {
  several.send(1); one.send(1);
"""
NOT_TAKEN = "this actor does not take a message of this type"
MISTAKES = {
    "several.send(other<1>{});": NOT_TAKEN,
    "several.call(other<2>{}, time);": NOT_TAKEN,
    "several.call(other<3>{}, time, [](auto) {});": NOT_TAKEN,
    "several.call(other<4>{});": NOT_TAKEN,
    "several.send_when_ready(other<5>{}, time);": NOT_TAKEN,
    "one.watch(several, other<6>{});": NOT_TAKEN,
    "one.send(other<7>{});": NOT_TAKEN,
    "troupe::timers_of<room>(context).set_timer({}, time, other<8>{});": NOT_TAKEN,
    "one.monitor(several);": NOT_TAKEN,
    "node.group::add_keyed<demanding>({});": "pass a function that makes it",
    "node.add_keyed<single>({});": "needs `save` and `restore`",
    "troupe::keyed_service<demanding>().spawn();": "no constructor for these arguments",
    "troupe::keyed_service<owner>().spawn(std::make_unique<int>());": "a restart needs copies",
    "node.add_spawned<hasty>({});": "as a static constexpr",
    "node.add_spawned<changer>({});": "takes its event as const&",
    "node.add<taker>({});": "only a key without `save` can take over a message",
    "troupe::actor_ref<lacking>().send(1);": "each of the `requests` needs exactly one operator()",
}
MAX_LINES_OF_ERROR = 20


class WrongMessages(unittest.TestCase):
    def test_each_is_one_short_error_that_names_its_line(self):
        command = [*sys.argv[1:], "-std=c++23", "-fsyntax-only", "-w", "-x", "c++", "-"]
        output = subprocess.run(command, input=PRELUDE + "\n".join(MISTAKES) + "}", encoding="utf-8",
                                capture_output=True).stderr
        errors = re.findall(r": error: (.*)", output)
        self.assertEqual(len(errors), len(MISTAKES), output)
        self.assertCountEqual([text for text in set(MISTAKES.values()) for error in errors if text in error],
                              MISTAKES.values())
        for line, mistake in enumerate(MISTAKES, PRELUDE.count("\n") + 1):
            self.assertIn(f"<stdin>:{line}:", output, mistake)
        self.assertLessEqual(output.count("\n"), MAX_LINES_OF_ERROR * len(MISTAKES), output)


unittest.main(argv=sys.argv[:1])
