namespace HaAgent.Ctl.Tests;

/// <summary>The command gives a connection 5 s of real time. The first one, whose code is still to be compiled, can need more while all other tests begin beside it.</summary>
[CollectionDefinition(nameof(RealTime), DisableParallelization = true)]
public sealed class RealTime;
