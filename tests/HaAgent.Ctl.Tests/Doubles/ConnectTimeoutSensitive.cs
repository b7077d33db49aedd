namespace HaAgent.Ctl.Tests.Doubles;

/// <summary>
/// Tests in this collection do not run in parallel with others. The connect timeout is 5 s of real time, and the first
/// connection can exceed it if its code is JIT-compiled while all other tests are starting.
/// </summary>
[CollectionDefinition(nameof(ConnectTimeoutSensitive), DisableParallelization = true)]
public sealed class ConnectTimeoutSensitive;
