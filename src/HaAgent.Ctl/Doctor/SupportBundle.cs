using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Yaml;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Settings;
using HaAgent.Model.Cluster;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Doctor;

/// <summary>Builds the archive of <c>haagentctl doctor --bundle</c>.</summary>
/// <remarks>
/// Each agent redacts its own files, because only it knows its secrets. This class redacts everything else with the
/// secrets of the dynamic configuration and of its own.
/// </remarks>
internal sealed class SupportBundle(EvidenceCollector collector, ClusterEvidence evidence)
{
    private const int MaxFileNameLength = 100;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>The documents that both Patroni and HaAgent serve.</summary>
    private static readonly string[] PatroniPaths = ["metrics", "history"];

    private static readonly string[] HaAgentPaths = [.. PatroniPaths, "events", SupportFile.Path];

    private readonly SecretRedactor _redactor = new();
    private readonly Dictionary<string, string> _files = [];
    private readonly List<string> _missing = [];

    /// <summary>What the bundle lacks, and why.</summary>
    public IReadOnlyList<string> Missing => _missing;

    /// <summary>
    /// Downloads the members' files into memory. A failed download is added to <see cref="Missing"/>.
    /// </summary>
    public async Task CollectAsync(CtlSettings settings, string reportText, JsonNode reportJson)
    {
        // The redactor learns the secrets from the environment and the configurations, so these come first.
        _redactor.RememberEnvironment(settings.Environment);
        _files["haagentctl.yml"] = Yaml11Writer.WriteBlock(_redactor.MaskConfiguration(settings.Configuration));
        _files["version.txt"] = $"haagentctl {ProductVersion.Current}\n{IsoTime.Format(evidence.Now)}\n";
        AddDcs();
        _files["doctor.txt"] = _redactor.RedactText(reportText);
        AddJson("doctor.json", reportJson);
        var responses = await Task.WhenAll(evidence.Members.Select(DownloadAsync));
        foreach (var (index, member) in evidence.Members.Index())
        {
            // The number keeps the directories of members apart whose names differ only in special characters.
            AddMember($"members/{index + 1}-{ToFileName(member.Name)}", member, responses[index]);
        }

        foreach (var name in evidence.Survey?.FindMissingMembers() ?? [])
        {
            _missing.Add(PrintableText.Escape($"all files of {name}: it has no key in the DCS"));
        }

        _files["missing.txt"] = _redactor.RedactText(string.Concat(_missing.Select(line => line + "\n")));
    }

    /// <summary>Writes a new <c>.tar.gz</c> file that only its owner can read.</summary>
    /// <exception cref="CtlException">The file exists or cannot be written.</exception>
    public void Write(string path)
    {
        try
        {
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            if (!OperatingSystem.IsWindows())
            {
                options.UnixCreateMode = OwnerOnly;
            }

            using var file = new FileStream(path, options);
            using var gzip = new GZipStream(file, CompressionLevel.Optimal);
            using var tar = new TarWriter(gzip);
            foreach (var (name, text) in _files)
            {
                using var content = new MemoryStream(Encoding.UTF8.GetBytes(text));
                tar.WriteEntry(
                    new PaxTarEntry(TarEntryType.RegularFile, $"haagent-bundle/{name}")
                    {
                        DataStream = content,
                        Mode = OwnerOnly,
                    }
                );
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CtlException($"Cannot write the bundle: {e.Message} Choose another file with --output.");
        }
    }

    /// <summary>Replaces the characters with which a name from the DCS or a member could leave its directory.</summary>
    public static string ToFileName(string name) =>
        string.Concat(
                name.Take(MaxFileNameLength).Select(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' ? c : '_')
            )
            .TrimStart('.');

    private void AddDcs()
    {
        if (evidence.Survey?.Cluster is not { } cluster)
        {
            _missing.Add($"the keys in the DCS: {evidence.ClusterError}");
            return;
        }

        if (cluster.Config is { } config)
        {
            _files["dcs/config.yml"] = StoredConfig.ToYaml(_redactor.MaskConfiguration(StoredConfig.Parse(config)));
        }

        AddJson(
            "dcs/keys.json",
            new JsonObject
            {
                ["initialize"] = cluster.Initialize,
                ["leader"] = cluster.LeaderName.Value,
                ["failover"] = cluster.Failover.IsPresent ? cluster.Failover.ToString() : null,
                ["sync"] = new JsonObject
                {
                    ["leader"] = cluster.Sync.Leader.Value,
                    ["quorum"] = cluster.Sync.Quorum,
                    ["sync_standby"] = string.Join(',', cluster.Sync.Voters),
                },
                ["status"] = JsonInput.Parse(cluster.Status.Raw).CopyField(),
                ["members"] = new JsonArray([.. cluster.Members.Select(DescribeMember)]),
            }
        );
    }

    private static JsonObject DescribeMember(Member member) =>
        new() { ["name"] = member.Name.Value, ["value"] = member.ParseRecord().CopyField() };

    private Task<(string Path, MemberReply Response)[]> DownloadAsync(MemberEvidence member)
    {
        var paths = member.RunsHaAgent ? HaAgentPaths : PatroniPaths;
        var isReachable = member.Report.Error is null;
        return Task.WhenAll(isReachable ? paths.Select(RequestAsync) : []);

        async Task<(string Path, MemberReply Response)> RequestAsync(string path)
        {
            var method = path == SupportFile.Path ? HttpMethod.Post : HttpMethod.Get;
            return (path, await collector.RequestAsync(method, member.Record, path));
        }
    }

    private void AddMember(string directory, MemberEvidence member, (string Path, MemberReply Response)[] responses)
    {
        if (member.Report.Error is null)
        {
            AddJson($"{directory}/status.json", member.Report.Document.CopyField());
        }

        if (member.Diagnosis is { } diagnosis)
        {
            // The details of the findings can quote queries. doctor.json has the findings without them.
            AddJson(
                $"{directory}/diagnosis.json",
                JsonSerializer.SerializeToNode(diagnosis with { Findings = [] }, DoctorJson.Default.DiagnosisReply)
            );
        }
        else
        {
            AddMissing(
                member,
                member.RunsHaAgent ? "the diagnosis" : "the diagnosis, settings and logs",
                member.NoDiagnosisReason
            );
        }

        foreach (var (path, response) in responses)
        {
            if (response.Status != 200)
            {
                AddMissing(member, path == SupportFile.Path ? "the settings and logs" : $"/{path}", response.Text);
            }
            else if (path == SupportFile.Path)
            {
                AddSupportFiles(directory, member, response.Text);
            }
            else
            {
                var extension = path == "metrics" ? "txt" : "json";
                AddDocument($"{directory}/{path}.{extension}", response.Text);
            }
        }
    }

    private void AddSupportFiles(string directory, MemberEvidence member, string body)
    {
        var files = JsonInput.Deserialize(body, DoctorJson.Default.SupportFileArray)
            ?? [new SupportFile("the settings and logs", Content: null, "the response is unreadable")];
        foreach (var file in files)
        {
            if (file.Content is null)
            {
                AddMissing(member, file.Name, file.Error);
            }
            else
            {
                _files[$"{directory}/{ToFileName(file.Name)}"] = file.Content;
            }
        }
    }

    private void AddDocument(string name, string body)
    {
        if (JsonInput.TryParse(body, out var root, out _))
        {
            AddJson(name, JsonInput.ToNode(root));
        }
        else
        {
            _files[name] = _redactor.RedactText(body);
        }
    }

    private void AddJson(string name, JsonNode? node) =>
        _files[name] = JsonText.Spaced(_redactor.RedactJson(MaskSettings(node))) + "\n";

    /// <summary>Masks the parts of a status document that come from a configuration or from a client.</summary>
    private JsonNode? MaskSettings(JsonNode? node) =>
        node switch
        {
            JsonArray items => new JsonArray([.. items.Select(MaskSettings)]),
            JsonObject map => new JsonObject(map.Select(pair => KeyValuePair.Create(pair.Key, MaskField(pair)))),
            _ => node?.DeepClone(),
        };

    private JsonNode? MaskField(KeyValuePair<string, JsonNode?> field) =>
        field switch
        {
            { Key: "tags" or "pending_restart_reason", Value: JsonObject settings } =>
                new SecretRedactor().MaskConfiguration(settings),
            { Key: "application_name" } when !evidence.Members.Any(member => member.Name == $"{field.Value}") =>
                SecretMask.Text,
            _ => MaskSettings(field.Value),
        };

    private void AddMissing(MemberEvidence member, string what, string? reason) =>
        _missing.Add(PrintableText.Escape($"{what} of {member.Name}: {reason}"));
}
