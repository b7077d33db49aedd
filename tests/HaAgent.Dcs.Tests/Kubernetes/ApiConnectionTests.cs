using System.Net;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Kubernetes.Client;
using HaAgent.Dcs.Kubernetes.Options;
using HaAgent.Dcs.Transport;
using HaAgent.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Tests.Kubernetes;

public sealed class ApiConnectionTests
{
    [Theory]
    [InlineData(403)]
    [InlineData(500)]
    public async Task ReplacesConnection_ThatKeepsReturningErrors(int status)
    {
        var url = new Uri($"http://127.0.0.1:{Ports.Lease()}/");
        using var listener = new HttpListener { Prefixes = { url.AbsoluteUri } };
        listener.Start();
        var options = new KubernetesOptions([], "demo", "a", new ApiAccess(url, Tls: null, () => null));
        using var connection = new ApiConnection(
            options,
            CacheTiming.Default,
            TimeProvider.System,
            NullLogger.Instance
        );
        var call = new DcsCall(connection.Now + TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);

        List<bool> keepsConnection = [];
        for (var i = 0; i < 2; i++)
        {
            var sending = connection.SendAsync(HttpMethod.Get, "pods", body: null, call);
            var exchange = await listener.GetContextAsync();
            keepsConnection.Add(exchange.Request.KeepAlive);
            exchange.Response.StatusCode = status;
            exchange.Response.Close();
            await Assert.ThrowsAsync<ApiException>(() => sending);
        }

        Assert.Equal([true, false], keepsConnection);
    }
}
