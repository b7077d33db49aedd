server           = true
bootstrap_expect = 3

# With the default of 5, an election can take longer than the primary can wait.
performance {
  raft_multiplier = 1
}
