# What runs before and after each call of a service or a stage.
