namespace HaAgent.Configuration.Tests;

/// <summary>Builds the environment variables for a test.</summary>
internal static class TestVariables
{
    public static readonly IReadOnlyDictionary<string, string> Empty = new Dictionary<string, string>();

    public static IReadOnlyDictionary<string, string> Create(params (string Name, string Value)[] variables) =>
        variables.ToDictionary(variable => variable.Name, variable => variable.Value);
}
