using HaAgent.Configuration.Options;
using HaAgent.Hosting.Rest;
using HaAgent.Model.Settings;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Rest;

/// <summary>
/// If the REST API cannot start while PostgreSQL is running, the agent continues without the API until the operator
/// corrects the settings.
/// </summary>
public sealed class RestServiceTests : IDisposable
{
    private readonly CapturedLog _log = new();
    private readonly List<string> _published = [];

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    public void Dispose() => _log.Dispose();

    [Fact]
    public async Task StartsWithReloadedSettings_WhenFirstStartFailed()
    {
        var broken = TestApiServer.Options with
        {
            Tls = new("/nowhere", null, null, null, null, ClientVerification.None),
        };
        await using var service = CreateService(broken);
        await Assert.ThrowsAsync<ConfigurationException>(() => service.StartAsync(TestToken));
        Assert.Empty(_published);

        await service.ApplyAsync(TestApiServer.Options, TestToken);
        Assert.Empty(_published); // The API is not listening yet.
        await service.StartAsync(TestToken);
        Assert.Equal(["http://127.0.0.1:0/patroni"], _published);
    }

    [Fact]
    public async Task LogsNewNoticesOnce_OnReload()
    {
        var secured = TestApiServer.Options with { Authentication = new("admin", "secret") };
        await using var service = CreateService(secured with { Notices = ["old"] });
        await service.StartAsync(TestToken);
        var withNewNotice = secured with { Notices = ["old", "server_tokens: loud"] };
        await service.ApplyAsync(withNewNotice, TestToken);
        await service.ApplyAsync(withNewNotice, TestToken);
        Assert.Equal(["server_tokens: loud"], _log.GetLines(LogLevel.Warning));
    }

    private RestService CreateService(RestApiOptions options) =>
        new(TestApiServer.CreateDependencies(_log), options, (url, _) => _published.Add(url));
}
