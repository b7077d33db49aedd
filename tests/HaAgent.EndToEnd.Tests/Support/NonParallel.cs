namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// The collection of tests that measure durations or load the whole machine. These tests run one at a time, after all
/// others. The other tests mostly wait for leases to expire, so they can run in parallel.
/// </summary>
[CollectionDefinition(nameof(NonParallel), DisableParallelization = true)]
public sealed class NonParallel;
