using Xunit.v3;

namespace HaAgent;

// Without one of these attributes, a unit test is in the quick tier, a simulation or integration test is in the
// extended tier, and an end-to-end test is in the slow tier.

/// <summary>Puts a test in the tier that <c>./build.sh test</c> runs.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class QuickAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Tier", "Quick")];
}

/// <summary>Puts a test in the tier that <c>./build.sh test --extended</c> runs.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class ExtendedAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Tier", "Extended")];
}

/// <summary>Puts a test in the tier that only <c>./build.sh test --all</c> runs.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SlowAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Tier", "Slow")];
}
