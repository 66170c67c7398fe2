# Tests of the interceptors and of the policies that are built from them.
