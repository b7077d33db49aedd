using System.Text.Json.Nodes;
using HaAgent.Dcs.Caching;

namespace HaAgent.Dcs.Tests.Support;

/// <summary>Gives each test its own scope, and disposes the agents and servers that the test has started.</summary>
public abstract class ConsulTestBase : IAsyncDisposable
{
    private readonly Stack<IAsyncDisposable> _resources = [];

    protected static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    protected string Scope { get; } = Guid.NewGuid().ToString("N");

    public async ValueTask DisposeAsync()
    {
        while (_resources.TryPop(out var resource))
        {
            await resource.DisposeAsync();
        }

        GC.SuppressFinalize(this);
    }

    protected string GetPath(string name) => $"/service/{Scope}/{name}";

    protected T Own<T>(T resource)
        where T : IAsyncDisposable
    {
        _resources.Push(resource);
        return resource;
    }

    private protected ConsulTestAgent Start(string name, string url, CacheTiming? timing = null) =>
        Start(name, new JsonObject { ["url"] = url }, timing);

    private protected ConsulTestAgent Start(string name, JsonObject section, CacheTiming? timing = null) =>
        Own(new ConsulTestAgent(name, Scope, section, timing));
}
