# Files and programs of released versions, which every later version must open and run.
