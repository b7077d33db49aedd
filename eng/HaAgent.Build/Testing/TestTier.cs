namespace HaAgent.Build.Testing;

/// <summary>The values of the xUnit trait <c>Tier</c>, from the fastest tier to the slowest.</summary>
internal enum TestTier
{
    Quick,
    Extended,
    Slow,
}
