using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Ports;

namespace HaAgent.Shared.Nodes;

/// <summary>A settings source that parses the dynamic configuration with the real reader.</summary>
internal sealed class ParsingSettingsSource(string config) : ISettingsSource
{
    public event Action? Reloaded;

    public HaSettings Current { get; private set; } = Read(config);

    public string DynamicJson { get; private set; } = config;

    public void Accept(ConfigDocument document)
    {
        DynamicJson = document.Json;
        Current = Read(document.Json);
    }

    public Task InitializeClusterAsync(bool isBootstrapped) => Task.CompletedTask;

    public void ReloadLocal() => Reloaded?.Invoke();

    private static HaSettings Read(string config) =>
        Assert
            .IsType<HaSettingsResult.Accepted>(
                HaSettingsReader.Read(JsonNode.Parse(config)!.AsObject(), new(null, null, HasBootstrap: false))
            )
            .Settings;
}
