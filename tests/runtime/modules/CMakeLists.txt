# Tests of what modules declare.
