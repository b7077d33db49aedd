namespace HaAgent.Tests.Given;

/// <summary>Tests that measure, or that disturb others, or that others disturb. They run one by one, after all the rest.</summary>
[CollectionDefinition(DisableParallelization = true)]
public class Alone;
