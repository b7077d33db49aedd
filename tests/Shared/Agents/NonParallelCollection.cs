namespace HaAgent.Shared.Agents;

/// <summary>
/// Tests that measure time or interfere with other tests. They run one at a time, after all other tests.
/// </summary>
[CollectionDefinition(DisableParallelization = true)]
public class NonParallelCollection;
