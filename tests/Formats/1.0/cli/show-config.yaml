loop_wait: 10
retry_timeout: 10
ttl: 30

