using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Core.Formats;

namespace HaAgent.Configuration.Validation;

/// <summary>The part of <c>--validate-config</c> that checks the DCS section.</summary>
internal static class DcsValidator
{
    private const int DefaultPort = 2379;

    public static async Task ValidateAsync(ValidationContext validation)
    {
        var configured = DcsSections.Supported.Where(name => validation.Find(name) is not null).ToArray();
        if (configured.Length == 0 && !DcsSections.Known.Any(name => validation.Find(name) is not null))
        {
            foreach (var name in DcsSections.Supported)
            {
                validation.Report(name, node: null, "is not defined.");
            }
        }

        foreach (var name in configured)
        {
            if (validation.CheckMap(name) is { } section)
            {
                await CheckSectionAsync(validation, name, section);
            }
        }
    }

    private static async Task CheckSectionAsync(ValidationContext validation, string name, JsonObject section)
    {
        if (!DcsSections.AddressKeys.Concat(DcsSections.SrvAliases).Any(section.ContainsKey))
        {
            foreach (var key in DcsSections.AddressKeys.Order(StringComparer.Ordinal))
            {
                validation.Report($"{name}.{key}", node: null, "is not defined.");
            }
        }

        validation.CheckInteger($"{name}.port", min: 1, max: 65535);
        var port = ValueParsers.ParseInteger(section["port"]) is { } number and > 0 and <= 65535
            ? (int)number
            : DefaultPort;
        if (section["host"] is { } host)
        {
            await validation.CheckReachableAsync($"{name}.host", host, port);
        }

        await CheckHostsAsync(validation, $"{name}.hosts", section["hosts"], port);
        validation.CheckStrings(
            name + ".",
            "srv",
            "srv_suffix",
            "protocol",
            "cacert",
            "cert",
            "key",
            "username",
            "version_prefix"
        );
        validation.CheckBoolean($"{name}.use_proxies");
    }

    private static async Task CheckHostsAsync(ValidationContext validation, string path, JsonNode? hosts, int port)
    {
        switch (hosts)
        {
            case null:
                break;
            case JsonObject:
                validation.Report(path, hosts, "is not a list");
                break;
            case JsonArray array:
                _ = validation.CheckList(path);
                for (var i = 0; i < array.Count; i++)
                {
                    await validation.CheckReachableAsync(FormattableString.Invariant($"{path}.{i}"), array[i], port);
                }

                break;
            default:
                foreach (var host in ValueParsers.ParseList(hosts))
                {
                    await validation.CheckReachableAsync(path, JsonValue.Create(host), port);
                }

                break;
        }
    }
}
