using Xunit.v3;

namespace HaAgent;

/// <summary>
/// Adds an end-to-end test to the quick tier, which <c>./build.sh test</c> runs. Without this attribute, the test needs
/// <c>test --all</c>.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class QuickAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Tier", "Quick")];
}

/// <summary>Removes a unit, simulation or integration test from the quick tier.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SlowAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Tier", "Slow")];
}
