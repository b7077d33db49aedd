using System.Collections;
using System.Net.Security;
using System.Reflection;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Validation;
using HaAgent.Configuration.Yaml;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Postgres.Settings;
using HaAgent.ProcessOptions;
using HaAgent.Testing;

namespace HaAgent.Tests.Settings.Reference;

/// <summary>Gives one setting a value, and reports the options that the agent's own code derives from it.</summary>
internal sealed class SettingProbe : IDisposable
{
    private const string Chosen = DocumentedSetting.ChosenName;

    private const string LocalBase = $$"""
        scope: demo
        name: a
        restapi: {listen: '127.0.0.1:8008'}
        etcd3: {host: etcd}
        bootstrap: { {{Chosen}}: {command: restore} }
        postgresql: {listen: '127.0.0.1:5432', data_dir: /srv/data}
        """;

    /// <summary>The unknown key keeps <see cref="HaSettings.HasSettingsBesidesPause"/> constant.</summary>
    private const string DynamicBase = "unknown: 1";

    /// <summary>The settings without which those below a given path have no effect.</summary>
    private static readonly (string Prefix, string Yaml)[] Prerequisites =
    [
        ($"bootstrap.{Chosen}.", $"bootstrap: {{method: {Chosen}}}"),
        ($"postgresql.{Chosen}.", $"postgresql: {{create_replica_methods: [{Chosen}]}}"),
        ($"slots.{Chosen}.", $"slots: {{{Chosen}: {{database: app, plugin: pgoutput}}}}"),
        ("consul.", "consul: {host: 127.0.0.1, consistency: default}"),
        ("consul.service_", "consul: {register_service: true}"),
        ("consul.verify", "consul: {scheme: https}"),
        ("haagent.pgbouncer.", "haagent: {pgbouncer: {poolers: [pooler]}}"),
        ("haagent.floating_ip.", "haagent: {floating_ip: {address: 192.0.2.1, interface: eth0}}"),
        ("restapi.authentication.", "restapi: {authentication: {username: a, password: b}}"),
        ("standby_cluster.", "standby_cluster: {host: source}"),
    ];

    /// <summary>Members that repeat the configuration as it was written.</summary>
    private static readonly string[] VerbatimMembers = ["Local", "Section", "Json", "Options"];

    private readonly TempDirectory _runDirectory = TempDirectory.Create("settings");

    public void Dispose() => _runDirectory.Dispose();

    /// <param name="value">The value of the setting; null to leave it out.</param>
    /// <returns>
    /// Every option that is not null, as lines of the form <c>.Rest.ListenPort=8008</c>; null if the agent rejects the
    /// configuration.
    /// </returns>
    public HashSet<string>? Apply(DocumentedSetting setting, JsonNode? value)
    {
        var (local, dynamic) = (Parse(LocalBase), Parse(DynamicBase));
        var document = setting.IsDynamic ? dynamic : local;
        foreach (
            var (_, yaml) in Prerequisites.Where(entry =>
                setting.Path.StartsWith(entry.Prefix, StringComparison.Ordinal)
            )
        )
        {
            MergePatch.Apply(document, Parse(yaml));
        }

        var keys = setting.Path.Split('.');
        var section = keys[..^1].Aggregate(document, (parent, key) => (parent[key] ??= new JsonObject()).AsObject());
        section.Remove(keys[^1]);
        if (value is not null)
        {
            section[keys[^1]] = value.DeepClone();
        }

        try
        {
            return ReadOptions(local, dynamic);
        }
        catch (ConfigurationException)
        {
            return null;
        }
    }

    private static JsonObject Parse(string yaml) => Yaml11.Parse(yaml, "test")!.AsObject();

    private HashSet<string>? ReadOptions(JsonObject document, JsonObject dynamic)
    {
        var environment = new Dictionary<string, string>
        {
            ["PATRONI_CONFIGURATION"] = document.ToJsonString(),
            ["RUNTIME_DIRECTORY"] = _runDirectory.Path,
        };
        var local = LocalConfiguration.Load(path: null, environment);
        LocalConfigurationChecks.RequireReloadable(local.Root);
        var options = AgentOptions.Load(local, environment);
        if (
            !CheckedConfig.Validate(dynamic).Invalid.IsEmpty
            || HaSettingsReader.Read(dynamic, local.ToLocalSettings()) is not HaSettingsResult.Accepted accepted
        )
        {
            return null;
        }

        var server = PostgresEffectiveConfiguration.Build(options.Postgres, dynamic);
        var serverOptions = server
            .GetType()
            .GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .SelectMany(property => FlattenMember("", property.Name, property.GetValue(server)));
        return [.. Flatten("", options), .. Flatten("", accepted.Settings), .. serverOptions];
    }

    private static IEnumerable<string> FlattenMember(string path, string name, object? value) =>
        VerbatimMembers.Contains(name) ? [] : Flatten($"{path}.{name}", value);

    private static IEnumerable<string> Flatten(string path, object? value) =>
        value switch
        {
            null or "" => [],
            SslClientAuthenticationOptions tls => [$"{path}.Verify={tls.RemoteCertificateValidationCallback is null}"],
            string or Enum => [$"{path}={value}"],
            IEnumerable items and not JsonValue => items.Cast<object>().SelectMany(item => Flatten(path, item)),
            _ when value.GetType().Namespace!.StartsWith("HaAgent.", StringComparison.Ordinal) => value
                .GetType()
                .GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                // The field of an automatic property is named <Name>k__BackingField.
                .SelectMany(field =>
                    FlattenMember(path, field.Name.TrimStart('<').Split('>')[0], field.GetValue(value))
                ),
            _ => [$"{path}={value}"],
        };
}
