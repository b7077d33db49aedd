namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>
/// The collection of tests that open real connections and must not run in parallel with others. The connect timeout is
/// 5 s of real time. The first connection can take longer than that if the network code is JIT-compiled while all other
/// tests are starting.
/// </summary>
[CollectionDefinition(nameof(ConnectTimeoutSensitive), DisableParallelization = true)]
public sealed class ConnectTimeoutSensitive;
