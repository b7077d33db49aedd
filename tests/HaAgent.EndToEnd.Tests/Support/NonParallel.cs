namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// The collection of tests that measure times or load the whole machine. They run one at a time, after all other tests.
/// The other tests mostly wait for leases to expire, so they run in parallel.
/// </summary>
[CollectionDefinition(nameof(NonParallel), DisableParallelization = true)]
public sealed class NonParallel;
