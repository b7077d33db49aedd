using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;

namespace HaAgent.Simulation.Agents;

/// <summary>Combines the dynamic configuration from the DCS with the local settings, as the real agent does.</summary>
internal sealed class SimSettings : ISettingsSource
{
    private readonly Func<LocalSettings> _file;
    private LocalSettings _local;
    private JsonObject _dynamic;
    private long _serial = 1;

    /// <param name="bootstrap">The JSON that the bootstrapping node writes to <c>/config</c>.</param>
    /// <param name="saved">The dynamic configuration saved in the data directory, or null if there is none.</param>
    /// <param name="file">Reads the configuration file.</param>
    public SimSettings(string bootstrap, string? saved, Func<LocalSettings> file)
    {
        _file = file;
        _local = file();
        _dynamic = JsonNode.Parse(saved ?? bootstrap)!.AsObject();
        DynamicJson = _dynamic.ToJsonString();
        Current = Read() ?? HaSettings.Default;
    }

    public HaSettings Current { get; private set; }

    public string DynamicJson { get; private set; }

    public void Accept(ConfigDocument document)
    {
        if (JsonNode.Parse(document.Json) is not JsonObject json || document.Loses(Current))
        {
            return;
        }

        var before = _dynamic;
        _dynamic = json;
        if (Read() is { } settings)
        {
            Current = settings;
            DynamicJson = json.ToJsonString();
        }
        else
        {
            _dynamic = before;
        }
    }

    public void ReloadLocal()
    {
        _serial++;
        _local = _file();
        Current = Read() ?? Current with { Serial = _serial, Reloads = _serial };
    }

    private HaSettings? Read() =>
        HaSettingsReader.Read(_dynamic, _local) is HaSettingsReading.Accepted accepted
            ? accepted.Settings with
            {
                Serial = _serial,
                Reloads = _serial,
            }
            : null;
}
