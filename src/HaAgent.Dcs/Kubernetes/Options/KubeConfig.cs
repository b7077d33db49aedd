using System.Buffers.Text;
using System.Text;
using HaAgent.Configuration.Yaml;
using HaAgent.Dcs.Settings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;

namespace HaAgent.Dcs.Kubernetes.Options;

/// <summary>
/// Reads a kubeconfig file. All methods throw <see cref="ConfigurationException"/> if it is unusable.
/// </summary>
/// <remarks>Kubernetes reference, "kubeconfig (v1)".</remarks>
internal sealed class KubeConfig(string path)
{
    private const string PatroniDefaultContext = "kind-kind";

    private static readonly string[] UnsupportedKeys = ["exec", "auth-provider", "as", "proxy-url"];

    private readonly SettingFile _file = new("KUBECONFIG", path);

    private SettingValues Root { get; } = new(Yaml11.Read(PemFiles.ReadText(new("KUBECONFIG", path)), path).Root);

    /// <summary>Reads the first file in <c>$KUBECONFIG</c> that exists, or else <c>~/.kube/config</c>.</summary>
    public static ApiAccess Load(SettingValues section)
    {
        var variable = Environment.GetEnvironmentVariable("KUBECONFIG");
        var paths = string.IsNullOrEmpty(variable)
            ? Path.Join(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".kube/config")
            : variable;
        var found = paths.Split(':').FirstOrDefault(File.Exists)
            ?? throw new ConfigurationException(
                KubernetesOptions.SectionName,
                value: null,
                $"this process has no service account token, and {paths} does not exist. Mount the token into the Pod, or set KUBECONFIG."
            );
        return new KubeConfig(found).GetAccess(GetText(section, KubernetesSchema.Context.Key));
    }

    /// <param name="contextName">The value of <c>kubernetes.context</c>.</param>
    public ApiAccess GetAccess(string? contextName)
    {
        contextName ??= FindEntries("context", PatroniDefaultContext).Any() ? PatroniDefaultContext : "";
        var context = GetEntry("context", contextName == "" ? GetText(Root, "current-context") : contextName);
        var cluster = GetEntry("cluster", GetText(context, "cluster"));
        var userName = GetText(context, "user");
        var user = string.IsNullOrEmpty(userName) ? new(Content: null) : GetEntry("user", userName);
        if (UnsupportedKeys.FirstOrDefault(key => (user[key] ?? cluster[key]) is not null) is { } unsupported)
        {
            throw _file.CreateError(
                $"uses {unsupported}, which is not supported. Use a token or a client certificate, or run the command in a Pod with kubectl exec."
            );
        }

        var url = GetText(cluster, "server")?.TrimEnd('/') + "/";
        if (!Uri.TryCreate(url, UriKind.Absolute, out var server) || server.Scheme is not ("http" or "https"))
        {
            throw _file.CreateError("has no URL in the field server of the selected cluster.");
        }

        return new(server, ReadTls(cluster, user, server), ReadAuthorization(user));
    }

    private static string? GetText(SettingValues parent, string key) => ValueParsers.GetText(parent[key]);

    private DcsTls ReadTls(SettingValues cluster, SettingValues user, Uri server)
    {
        var authorities = ReadPem(cluster, "certificate-authority") is { } ca ? PemFiles.Parse(_file, ca) : null;
        var client = ReadPem(user, "client-certificate") is { } certificate
            ? PemFiles.ParseCertificateWithKey(_file, certificate, ReadPem(user, "client-key") ?? certificate)
            : null;
        var skipsVerification = ValueParsers.ParseBool(GetText(cluster, "insecure-skip-tls-verify")) == true;
        return new(authorities, client, verifiesServer: !skipsVerification)
        {
            ServerName = GetText(cluster, "tls-server-name") ?? server.IdnHost,
        };
    }

    private Func<string?> ReadAuthorization(SettingValues user)
    {
        if (FindFile(user, "tokenFile") is { } tokenFile)
        {
            return ApiAccess.FollowToken(tokenFile);
        }

        var header = FormatAuthorization(user);
        return () => header;
    }

    private static string? FormatAuthorization(SettingValues user)
    {
        if (GetText(user, "token") is { } token)
        {
            return $"Bearer {token.Trim()}";
        }

        if (GetText(user, "username") is { } name)
        {
            var credentials = Encoding.UTF8.GetBytes($"{name}:{user["password"]}");
            return $"Basic {Convert.ToBase64String(credentials)}";
        }

        return null;
    }

    private string? ReadPem(SettingValues parent, string key)
    {
        if (GetText(parent, $"{key}-data") is not { } data)
        {
            return FindFile(parent, key) is { } file ? PemFiles.ReadText(file) : null;
        }

        return Base64.IsValid(data)
            ? Encoding.UTF8.GetString(Convert.FromBase64String(data))
            : throw _file.CreateError($"has a {key}-data that is not Base64.");
    }

    private SettingFile? FindFile(SettingValues parent, string key) =>
        GetText(parent, key) is { } name
            ? new($"{key} in {_file.Path}", Path.Combine(Path.GetDirectoryName(_file.Path) ?? "", name))
            : null;

    private SettingValues GetEntry(string kind, string? name) =>
        FindEntries(kind, name).ToArray() is [var entry, ..]
            ? entry
            : throw _file.CreateError($"has no {kind} named '{name}'. Correct the file or kubernetes.context.");

    private IEnumerable<SettingValues> FindEntries(string kind, string? name)
    {
        var list = Root.GetChild($"{kind}s");
        return from entry in list.Keys.Select(list.GetChild)
            where GetText(entry, "name") == name
            select entry.GetChild(kind);
    }
}
