using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Ports;

namespace HaAgent.Simulation.Agents;

/// <summary>Combines the dynamic configuration from the DCS with the local settings, as the real agent does.</summary>
internal sealed class SimSettings : ISettingsSource
{
    private readonly Func<LocalSettings> _readLocalSettings;
    private LocalSettings _local;
    private JsonObject _dynamic;
    private long _configGeneration = 1;
    private long _reloadCount = 1;

    /// <param name="bootstrap">The JSON that the bootstrapping node writes to <c>/config</c>.</param>
    /// <param name="saved">The dynamic configuration saved in the data directory, or null if there is none.</param>
    /// <param name="readLocalSettings">Reads the configuration file.</param>
    public SimSettings(string bootstrap, string? saved, Func<LocalSettings> readLocalSettings)
    {
        _readLocalSettings = readLocalSettings;
        _local = readLocalSettings();
        _dynamic = JsonNode.Parse(saved ?? bootstrap)!.AsObject();
        DynamicJson = _dynamic.ToJsonString();
        Current = BuildSettings() ?? HaSettings.Default;
    }

    public HaSettings Current { get; private set; }

    public string DynamicJson { get; private set; }

    public void Accept(ConfigDocument document)
    {
        if (JsonNode.Parse(document.Json) is not JsonObject json || document.HasLostSettings(Current))
        {
            return;
        }

        var previous = _dynamic;
        _dynamic = json;
        if (BuildSettings() is { } settings)
        {
            // The real agent rewrites postgresql.conf after any change. Only this one affects the simulated file.
            _configGeneration += settings.Sync.IsOn == Current.Sync.IsOn ? 0 : 1;
            Current = settings with { ConfigGeneration = _configGeneration };
            DynamicJson = json.ToJsonString();
        }
        else
        {
            _dynamic = previous;
        }
    }

    public Task InitializeClusterAsync(bool isBootstrapped) => Task.CompletedTask;

    public void ReloadLocal()
    {
        _configGeneration++;
        _reloadCount++;
        _local = _readLocalSettings();
        Current = BuildSettings() ?? Current with { ConfigGeneration = _configGeneration, ReloadCount = _reloadCount };
    }

    private HaSettings? BuildSettings() =>
        HaSettingsReader.Read(_dynamic, _local) is HaSettingsResult.Accepted accepted
            ? accepted.Settings with
            {
                ConfigGeneration = _configGeneration,
                ReloadCount = _reloadCount,
            }
            : null;
}
