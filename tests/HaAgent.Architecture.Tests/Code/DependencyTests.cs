using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Xml.Linq;
using HaAgent.Architecture.Tests.Sources;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Code;

public class DependencyTests
{
    /// <summary>The projects that each project in <c>src</c> references.</summary>
    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["HaAgent.Model"] = [],
        ["HaAgent.Core"] = ["HaAgent.Model"],
        ["HaAgent.Diagnostics"] = ["HaAgent.Core"],
        ["HaAgent.Runtime"] = ["HaAgent.Diagnostics"],
        ["HaAgent.Operations"] = ["HaAgent.Runtime"],
        ["HaAgent.Platform"] = ["HaAgent.Model"],
        ["HaAgent.Configuration"] = ["HaAgent.Model", "HaAgent.Platform"],
        ["HaAgent.Dcs"] = ["HaAgent.Configuration", "HaAgent.Model", "HaAgent.Platform"],
        ["HaAgent.Guard"] = ["HaAgent.Platform"],
        ["HaAgent.GuardProgram"] = ["HaAgent.Guard"],
        ["HaAgent.Postgres"] = ["HaAgent.Guard", "HaAgent.Model", "HaAgent.Platform"],
        ["HaAgent.Hosting"] = ["HaAgent.Configuration", "HaAgent.Dcs", "HaAgent.Postgres", "HaAgent.Runtime"],
        ["HaAgent.Features"] = ["HaAgent.Hosting", "HaAgent.Operations"],
        ["HaAgent.Ctl"] =
        [
            "HaAgent.Configuration",
            "HaAgent.Dcs",
            "HaAgent.Diagnostics",
            "HaAgent.Operations",
            "HaAgent.Platform",
        ],
        ["HaAgent.HostSetup"] = ["HaAgent.Hosting"],
        ["HaAgent"] = ["HaAgent.Features", "HaAgent.HostSetup"],
    };

    [Fact]
    public void EveryProjectIsListed() => Assert.Equal(Allowed.Keys.Order(StringComparer.Ordinal), Repository.Projects);

    [Fact]
    public void ProjectsReferenceOnlyTheListedProjects() => Assert.All(Allowed, entry =>
        {
            var actual = Repository
                .References(entry.Key, "ProjectReference")
                .Select(path => Path.GetFileNameWithoutExtension(path));
            Assert.Equal(entry.Value, actual.Order(StringComparer.Ordinal));
        });

    [Theory]
    [InlineData("HaAgent.Model", true)]
    [InlineData("HaAgent.Core", false)]
    [InlineData("HaAgent.Diagnostics", true)]
    [InlineData("HaAgent.Runtime", true)]
    public void DeterministicProjectsUseNoLibraryForIo(string project, bool mayLog)
    {
        var unexpected = AssemblyReferences(Assembly.Load(project).Location)
            .Where(name => !Allowed.ContainsKey(name) && !IsPureBaseLibrary(name))
            .Where(name => name != "Cronos")
            .Where(name => !mayLog || name != "Microsoft.Extensions.Logging.Abstractions");
        Assert.Empty(unexpected);
    }

    [Theory]
    [InlineData("HaAgent.Dcs", "Npgsql")]
    [InlineData("HaAgent.Dcs", "HaAgent.Postgres")]
    [InlineData("HaAgent.Postgres", "Google.Protobuf")]
    [InlineData("HaAgent.Postgres", "HaAgent.Dcs")]
    [InlineData("HaAgent.Configuration", "Npgsql")]
    public void AdaptersDoNotReferenceEachOther(string project, string forbidden) =>
        Assert.DoesNotContain(forbidden, AssemblyReferences(Assembly.Load(project).Location));

    /// <summary>A generic retry could repeat a lease renewal or a promotion after its deadline.</summary>
    [Fact]
    public void LeasePathDoesNotUsePolly() =>
        Assert.Empty(
            SourceFile
                .All.Where(file => file.IsProduct && IsOnLeasePath(file))
                .Where(file => file.Text.Contains("using Polly", StringComparison.Ordinal))
                .Select(file => file.Path)
        );

    private static bool IsOnLeasePath(SourceFile file) =>
        file.Project is "HaAgent.Core" or "HaAgent.Runtime" or "HaAgent.Dcs" or "HaAgent.Guard" or "HaAgent.Postgres"
        || file.Path.StartsWith("src/HaAgent.Hosting/Guarding/", StringComparison.Ordinal);

    [Theory]
    [InlineData("Routing/FloatingIp")]
    [InlineData("Routing/HaProxy")]
    [InlineData("Web")]
    public void OnlyTheFeatureListUsesTheFolderOfAFeature(string folder)
    {
        var name = folder.Replace('/', '.');
        var users = SourceFile
            .All.Where(file => file.Project is "HaAgent" or "HaAgent.Features")
            .Where(file => !file.Path.StartsWith($"src/HaAgent.Features/{folder}/", StringComparison.Ordinal))
            .Where(file =>
                file.Find<QualifiedNameSyntax>()
                    .Any(used => $".{used}.".Contains($".{name}.", StringComparison.Ordinal))
            );
        Assert.Equal(["src/HaAgent/Registration/AgentFeatures.cs"], users.Select(file => file.Path));
    }

    [Fact]
    public void FeaturesDoNotUseTheServerContext()
    {
        var projects = SourceFile
            .All.Where(file => file.Find<IdentifierNameSyntax>().Any(name => name.Identifier.Text == "ServerContext"))
            .Select(file => file.Project)
            .ToHashSet();
        Assert.Contains("HaAgent.Postgres", projects);
        Assert.DoesNotContain("HaAgent.Features", projects);
    }

    [Fact]
    public void PackagesHaveAnExactVersionAndAreDocumented()
    {
        var record = File.ReadAllText(Path.Combine(Repository.Root, "docs/develop/adr/0006-packages.md"));
        var versions = XDocument
            .Load(Path.Combine(Repository.Root, "Directory.Packages.props"))
            .Descendants("PackageVersion")
            .ToList();
        Assert.NotEmpty(versions);
        Assert.All(versions, version =>
        {
            Assert.Matches(@"^\d+\.\d+\.\d+$", (string)version.Attribute("Version")!);
            Assert.Contains($"`{(string)version.Attribute("Include")!}`", record, StringComparison.Ordinal);
        });
    }

    /// <summary>The client of dotnet-etcd retries transactions, so only its generated types may be used.</summary>
    [Fact]
    public void DcsDoesNotUseTheRetryingEtcdClient()
    {
        using var program = new PEReader(File.OpenRead(Assembly.Load("HaAgent.Dcs").Location));
        var metadata = program.GetMetadataReader();
        var namespaces = metadata
            .TypeReferences.Select(type => metadata.GetString(metadata.GetTypeReference(type).Namespace))
            .ToHashSet();
        Assert.Contains("Etcdserverpb", namespaces);
        Assert.DoesNotContain(namespaces, name => name.StartsWith("dotnet_etcd", StringComparison.OrdinalIgnoreCase));
    }

    private static bool IsPureBaseLibrary(string name) =>
        name.StartsWith("System.", StringComparison.Ordinal)
        && !name.StartsWith("System.Net", StringComparison.Ordinal)
        && !name.StartsWith("System.IO", StringComparison.Ordinal)
        && name is not "System.Diagnostics.Process" and not "System.Console";

    private static IReadOnlyList<string> AssemblyReferences(string file)
    {
        using var program = new PEReader(File.OpenRead(file));
        var metadata = program.GetMetadataReader();
        return [.. metadata.AssemblyReferences.Select(r => metadata.GetString(metadata.GetAssemblyReference(r).Name))];
    }
}
