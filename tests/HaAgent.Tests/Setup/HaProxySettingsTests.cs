using HaAgent.Configuration.Options;
using HaAgent.Setup;
using HaAgent.Setup.Validation;

namespace HaAgent.Tests.Setup;

public sealed class HaProxySettingsTests : IDisposable
{
    private readonly ConfigurationHarness _harness = new();

    public void Dispose() => _harness.Dispose();

    [Theory]
    [InlineData("on", "haagent.haproxy = ")]
    [InlineData("{sockets: [/a]}", "haagent.haproxy.backends: is required")]
    [InlineData("{sockets: [admin.sock], backends: {w: /}}", "haagent.haproxy.sockets = 'admin.sock'")]
    [InlineData("{sockets: [':9999'], backends: {w: /}}", "haagent.haproxy.sockets = ':9999'")]
    [InlineData("{sockets: [[a]], backends: {w: /}}", "haagent.haproxy.sockets = ")]
    [InlineData("{backends: [w]}", "haagent.haproxy.backends = ")]
    [InlineData("{backends: {'w;shutdown': /}}", "is not the name of a backend")]
    [InlineData("{backends: {w: /primry}}", "haagent.haproxy.backends.w = '/primry'")]
    public async Task RejectsInvalidSetting_InValidationStartAndReload(string section, string message)
    {
        _harness.Write($"haagent: {{haproxy: {section}}}");

        Assert.Contains(message, await _harness.ValidateAsync(), StringComparison.Ordinal);
        Assert.Contains(message, await _harness.StartAsync(), StringComparison.Ordinal);
        Assert.Contains(message, await _harness.ReloadAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task UnreachableSocketIsOnlyAWarning()
    {
        _harness.Write("haagent: {haproxy: {sockets: '[::1]:1', backends: {w: /primary}}}");
        Assert.Equal("", await _harness.ReloadAsync());

        var result = new ValidationContext(
            _harness.Running.Local,
            ignoreListenPort: true,
            TestContext.Current.CancellationToken
        );
        await StartupDryRun.RunAsync(result);

        Assert.Empty(result.Problems);
        Assert.Single(result.Warnings, line =>
            line.StartsWith("warning: haproxy_unreachable: HAProxy at [::1]:1", StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData("unix@/run/admin.sock", "/run/admin.sock")]
    [InlineData("ipv6@fd00::1:9999", "[fd00::1]:9999")]
    [InlineData("lb-1.example.com:9999", "lb-1.example.com:9999")]
    public void AcceptsTheNotationOfHaProxy(string text, string expected) =>
        Assert.Equal(expected, HaProxySocket.Parse(text)?.ToString());
}
