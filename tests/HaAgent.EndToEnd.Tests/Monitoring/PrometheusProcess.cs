using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Monitoring;

/// <summary>A Prometheus server that scrapes a cluster twice a second and evaluates the packaged alert rules.</summary>
internal sealed class PrometheusProcess : IAsyncDisposable
{
    private readonly TempDirectory _directory = TempDirectory.Create("prometheus");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly int _port = Ports.Lease();
    private readonly ChildProcess _process;

    public PrometheusProcess(IEnumerable<TestNode> nodes)
    {
        var targets = nodes.Select(node => $"{node.Configuration.Address}:{node.Configuration.RestPort}");
        var configuration = File.ReadAllText(MonitoringFiles.Configuration)
            .Replace("15s", "500ms", StringComparison.Ordinal)
            .Split('\n')
            .Where(line => !line.Contains("- targets:", StringComparison.Ordinal))
            .Append($"      - targets: [{string.Join(", ", targets)}]");
        var file = _directory.GetFilePath("prometheus.yml");
        File.WriteAllLines(file, configuration);
        File.Copy(MonitoringFiles.Rules, _directory.GetFilePath(Path.GetFileName(MonitoringFiles.Rules)));
        string[] arguments =
        [
            $"--config.file={file}",
            $"--storage.tsdb.path={_directory.CreateSubdirectory("data")}",
            $"--web.listen-address=127.0.0.1:{_port}",
        ];
        _process = ChildProcess.Start(
            new ChildProcessSpec(InstalledPrograms.Prometheus, arguments)
            {
                LogFile = _directory.GetFilePath("prometheus.log"),
                WorkingDirectory = _directory.Path,
            }
        );
    }

    /// <summary>Evaluates a PromQL expression now, and returns the labels and the value of each series.</summary>
    /// <exception cref="HttpRequestException">The server is not ready, or the expression is invalid.</exception>
    public async Task<IReadOnlyList<(JsonObject Labels, double Value)>> QueryAsync(string expression)
    {
        var url = new Uri($"http://127.0.0.1:{_port}/api/v1/query?query={Uri.EscapeDataString(expression)}");
        var series = JsonNode.Parse(await _http.GetStringAsync(url))!["data"]!["result"]!.AsArray();
        return
        [
            .. series.Select(item =>
                (item!["metric"]!.AsObject(), double.Parse((string)item["value"]![1]!, CultureInfo.InvariantCulture))
            ),
        ];
    }

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        Ports.Release(_port);
        _http.Dispose();
        _directory.Dispose();
    }
}
