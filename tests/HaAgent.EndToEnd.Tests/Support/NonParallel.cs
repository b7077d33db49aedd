namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// The collection of tests that measure durations, load the whole machine, or are disturbed by other tests. They run
/// one at a time, at the end. The other tests mostly wait for leases to expire, so they can run in parallel.
/// </summary>
[CollectionDefinition(nameof(NonParallel), DisableParallelization = true)]
[Trait("Parallel", "No")] // for build.sh, which starts a process for each class
public sealed class NonParallel;
