using HaAgent.Configuration.Options;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;
using HaAgent.Rest;
using HaAgent.Tests.Given;
using Microsoft.Extensions.Logging;

namespace HaAgent.Tests.Rest;

/// <summary>
/// If PostgreSQL is running, the agent continues without its REST API while the operator corrects the settings.
/// </summary>
public sealed class A_late_start : IDisposable
{
    private readonly WrittenLog _log = new();
    private readonly List<string> _published = [];

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _log.Dispose();

    [Fact]
    public async Task Is_made_with_the_settings_of_now_and_publishes_the_address_of_now()
    {
        var broken = RunningApi.Options with { Tls = new("/nowhere", null, null, null, null, ClientVerification.None) };
        await using var service = Service(broken);
        await Assert.ThrowsAsync<ConfigurationException>(() => service.StartAsync(Stop));
        Assert.Empty(_published);

        await service.ApplyAsync(RunningApi.Options, Stop);
        Assert.Empty(_published); // The API is not listening yet.
        await service.StartAsync(Stop);
        Assert.Equal(["http://127.0.0.1:0/patroni"], _published);
    }

    [Fact]
    public async Task And_a_reload_tell_of_values_that_are_not_understood_once()
    {
        var secured = RunningApi.Options with { Authentication = new("admin", "secret") };
        await using var service = Service(secured with { Notices = ["old"] });
        await service.StartAsync(Stop);
        var odd = secured with { Notices = ["old", "server_tokens: loud"] };
        await service.ApplyAsync(odd, Stop);
        await service.ApplyAsync(odd, Stop);
        Assert.Equal(["server_tokens: loud"], _log.Of(LogLevel.Warning));
    }

    private RestService Service(RestApiOptions options) =>
        new(RunningApi.CreateDependencies(_log), options, _published.Add);
}
