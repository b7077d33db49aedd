using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Setup.Validation;

/// <summary>The part of <c>--validate-config</c> that checks the DCS section.</summary>
internal static class DcsValidator
{
    private const int DefaultEtcdPort = 2379;
    private const int DefaultConsulPort = 8500;

    private static readonly string[] EtcdAddressKeys = ["host", "hosts", "proxy", "srv", "srv_suffix", "url"];

    public static async Task ValidateAsync(ValidationContext validation)
    {
        var root = validation.Root;
        if (DcsSections.Known.All(name => root[name] is null))
        {
            ReportMissing(validation, new(root), DcsSections.Supported);
        }

        CheckEarlyTakeover(validation);
        foreach (var name in DcsSections.Supported.Where(name => root[name] is JsonObject))
        {
            var section = SettingValues.At(root, name);
            if (name == DcsSections.Consul)
            {
                await CheckConsulAsync(validation, section);
            }
            else if (name is not (DcsSections.Kubernetes or DcsSections.ZooKeeper))
            {
                await CheckEtcdAsync(validation, section);
            }
        }
    }

    /// <summary>Applies the check of <c>edit-config</c> for early takeover to the initial configuration.</summary>
    private static void CheckEarlyTakeover(ValidationContext validation)
    {
        var dcs = DcsSections.Find(validation.Root)?.Name;
        if (dcs is null || SettingValues.At(validation.Root, "bootstrap.dcs").Content is not JsonObject initial)
        {
            return;
        }

        if (FailoverSchema.FindTakeoverRefusal(before: [], initial, dcs) is { } refusal)
        {
            validation.Problems.Add($"bootstrap.dcs.{refusal}");
        }
    }

    private static async Task CheckConsulAsync(ValidationContext validation, SettingValues section)
    {
        if (DcsSections.Find(validation.Root) is null)
        {
            ReportMissing(validation, section, ["host", "url"]);
        }

        // This check has Patroni's wording. The other forms of the address are checked by a request to Consul.
        if (!PythonTruth.IsTruthy(section["url"]) && !PythonTruth.IsTruthy(section["port"]))
        {
            await CheckHostsAsync(validation, section.GetChild("host"), DefaultConsulPort);
        }
    }

    private static async Task CheckEtcdAsync(ValidationContext validation, SettingValues section)
    {
        if (!section.Keys.Intersect([.. EtcdAddressKeys, "hosts_file", "discovery_srv", "srv_domain"]).Any())
        {
            ReportMissing(validation, section, EtcdAddressKeys);
        }

        var port = SettingTypes.PortNumber.Parse(section["port"] ?? "") as int? ?? DefaultEtcdPort;
        await CheckHostsAsync(validation, section.GetChild("host"), port);
        await CheckHostsAsync(validation, section.GetChild("hosts"), port);
    }

    private static async Task CheckHostsAsync(ValidationContext validation, SettingValues hosts, int port)
    {
        foreach (var item in hosts.Content is JsonArray ? hosts.Keys.Select(hosts.GetChild) : [hosts])
        {
            foreach (var host in ValueParsers.ParseList(item.Content))
            {
                await AddressValidator.CheckReachableAsync(validation, item.Path, host, port);
            }
        }
    }

    private static void ReportMissing(ValidationContext validation, SettingValues section, IEnumerable<string> keys)
    {
        foreach (var key in keys)
        {
            validation.Report(section.GetChild(key).Path, value: null, "is not defined.");
        }
    }
}
