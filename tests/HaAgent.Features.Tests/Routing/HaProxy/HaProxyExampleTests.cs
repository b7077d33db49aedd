using HaAgent.Testing;

namespace HaAgent.Features.Tests.Routing.HaProxy;

[Quick]
public class HaProxyExampleTests
{
    /// <summary>After a start or a reload, HAProxy sends writes to each replica until it has checked it.</summary>
    [Fact]
    public void EveryExampleChecksItsServersAtOnce()
    {
        var examples = Directory
            .GetFiles(Path.Join(Checkout.RootDirectory, "packaging"), "*.cfg", SearchOption.AllDirectories)
            .Select(File.ReadAllText)
            .Where(text => text.Contains("option httpchk", StringComparison.Ordinal))
            .ToList();

        Assert.NotEmpty(examples);
        Assert.All(examples, text => Assert.Contains("\n    max-spread-checks 10ms\n", text, StringComparison.Ordinal));
    }
}
