using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Ports;

namespace HaAgent.Shared.Nodes;

internal sealed class FixedSettings(HaSettings settings) : ISettingsSource
{
    public HaSettings Current => settings;

    public string DynamicJson => "{}";

    public void Accept(ConfigDocument document) { }

    public Task InitializeClusterAsync(bool isBootstrapped) => Task.CompletedTask;

    public void ReloadLocal() { }
}
