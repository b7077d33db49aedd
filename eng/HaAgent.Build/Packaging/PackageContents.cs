using System.Globalization;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;

namespace HaAgent.Build.Packaging;

/// <summary>Puts the files of a package into a tree. docs/start/installation.md describes them.</summary>
internal sealed class PackageContents(Release release, PackageFormat format, PackageTree tree)
{
    public const string MainPackage = "haagent";
    public const string CompatibilityPackage = "haagent-patroni-compat";

    public static readonly string[] Shells = ["bash", "zsh", "fish"];

    /// <summary>The archive is unpacked into <c>/usr/local</c>, so its paths have no prefix.</summary>
    private readonly string _usr = format == PackageFormat.Tar ? "" : "usr/";

    public void AddMainPackage(NativeBuild build)
    {
        foreach (var program in NativePrograms.Names)
        {
            tree.AddExecutable($"{_usr}bin/{program}", Path.Join(build.Target.Directory, program));
            tree.AddCompressed($"{_usr}share/man/man1/{program}.1.gz", release.ReadTemplate($"man/{program}.1"));
        }

        foreach (var script in Directory.GetFiles(Path.Join(Paths.Packaging, "libexec")))
        {
            tree.AddExecutable($"{_usr}libexec/haagent/{Path.GetFileName(script)}", script);
        }

        // The examples are not in share/doc, because minimal installations omit that directory.
        AddSharedFiles("examples");
        AddSharedFiles("monitoring");
        AddSharedFiles("schema");

        var prefix = format == PackageFormat.Tar ? "/usr/local" : "/usr";
        tree.AddText($"{_usr}lib/systemd/system/haagent.service", SystemdUnits.CreateService(prefix));
        tree.AddText($"{_usr}lib/systemd/system/haagent@.service", SystemdUnits.CreateTemplate(prefix));
        tree.AddText($"{_usr}lib/systemd/system/haagent-pgbouncer.service", SystemdUnits.CreateFollowerService(prefix));
        AddCompletions("haagent", "haagentctl");
        AddDocuments(build);
        AddManual();
        if (format != PackageFormat.Tar)
        {
            tree.AddDirectory("etc/haagent");
        }

        if (format == PackageFormat.Deb)
        {
            AddDebianFiles(MainPackage, service: "haagent");

            // Only "haagent init" and "haagent join" enable these units, and they need Debian's layout.
            foreach (var unit in (string[])["haagent-renew.service", "haagent-renew.timer"])
            {
                tree.AddFile($"usr/lib/systemd/system/{unit}", Path.Join(Paths.Root, "systemd", unit));
            }
        }
    }

    public void AddCompatibilityPackage()
    {
        foreach (var (name, target) in new[] { ("patroni", "haagent"), ("patronictl", "haagentctl") })
        {
            tree.AddLink($"usr/bin/{name}", target);
            tree.AddLink($"usr/share/man/man1/{name}.1.gz", $"{target}.1.gz");
        }

        tree.AddText("usr/lib/systemd/system/patroni.service", SystemdUnits.CreatePatroniService(format));
        tree.AddText("usr/lib/systemd/system/patroni@.service", SystemdUnits.CreatePatroniTemplate());
        tree.AddText($"usr/lib/tmpfiles.d/{CompatibilityPackage}.conf", release.ReadTemplate("tmpfiles.conf"));
        AddCompletions("patroni", "patronictl");
        if (format == PackageFormat.Deb)
        {
            tree.AddFile($"usr/share/doc/{CompatibilityPackage}/copyright", Path.Join(Paths.Root, "LICENSE"));
            AddDebianFiles(CompatibilityPackage, service: "patroni");
        }
    }

    /// <summary>Adds a directory of <c>packaging</c>, with its subdirectories, to <c>share/haagent</c>.</summary>
    private void AddSharedFiles(string directory)
    {
        foreach (
            var file in Directory.GetFiles(Path.Join(Paths.Packaging, directory), "*", SearchOption.AllDirectories)
        )
        {
            var isProgram = File.ReadAllBytes(file).StartsWith("#!"u8);
            Action<string, string> add = isProgram ? tree.AddExecutable : tree.AddFile;
            add($"{_usr}share/haagent/{Path.GetRelativePath(Paths.Packaging, file)}", file);
        }
    }

    private void AddCompletions(string agent, string client)
    {
        foreach (var shell in Shells)
        {
            var agentScript = release.ReadTemplate($"completion/haagent.{shell}").Replace("haagent", agent);
            tree.AddText(GetCompletionPath(agent, shell), agentScript);
            tree.AddText(GetCompletionPath(client, shell), release.Completions[(client, shell)]);
        }
    }

    private string GetCompletionPath(string command, string shell) =>
        shell switch
        {
            "bash" => $"{_usr}share/bash-completion/completions/{command}",
            "fish" => $"{_usr}share/fish/vendor_completions.d/{command}.fish",
            _ when format == PackageFormat.Deb => $"usr/share/zsh/vendor-completions/_{command}",
            _ => $"{_usr}share/zsh/site-functions/_{command}",
        };

    private void AddDocuments(NativeBuild build)
    {
        var directory = $"{_usr}share/doc/{MainPackage}";

        // Debian reserves the name changelog.gz for its own format.
        var changelog = format == PackageFormat.Deb ? "NEWS.gz" : "changelog.gz";
        tree.AddCompressed($"{directory}/{changelog}", File.ReadAllText(Path.Join(Paths.Root, "CHANGELOG.md")));
        tree.AddText($"{directory}/sbom.cdx.json", Sbom.Render(release, build));

        var bundled = build.Bundled.Select(package =>
            $"{package.Id} {package.Version}\n  {package.Copyright}\n  License: {package.License}\n"
        );
        var copyright = release
            .ReadTemplate("copyright")
            .Replace("@LICENSE@", File.ReadAllText(Path.Join(Paths.Root, "LICENSE")))
            .Replace("@BUNDLED@", string.Concat(bundled));
        tree.AddText($"{directory}/copyright", copyright);
        var litLicense = Path.Join(Paths.Root, "src/HaAgent.Features/Web/Assets/vendor/lit-html-license.txt");
        tree.AddText($"{directory}/lit-html-notices.txt", File.ReadAllText(litLicense));
        foreach (var runtime in build.Bundled.Where(package => package.IsRuntime))
        {
            var notices = File.ReadAllText(Path.Join(runtime.Directory, "THIRD-PARTY-NOTICES.TXT"));
            var name = runtime.Id.Split('.')[1].ToLowerInvariant();
            tree.AddText($"{directory}/{name}-notices.txt", notices.ReplaceLineEndings("\n"));
        }
    }

    /// <summary>Adds the manual in the layout of the repository, because examples and messages cite it so.</summary>
    private void AddManual()
    {
        var directory = $"{_usr}share/doc/{MainPackage}";
        foreach (var file in Paths.GetSourceFiles("docs").Select(Paths.ToRelative).Concat(["README.md", "SECURITY.md"]))
        {
            tree.AddFile($"{directory}/{file}", Path.Join(Paths.Root, file));
        }

        // The pages link to the examples and to the monitoring files.
        tree.AddLink($"{directory}/packaging", "../../haagent");
    }

    private void AddDebianFiles(string package, string service)
    {
        var date = release.Time.ToString("ddd, dd MMM yyyy HH:mm:ss +0000", CultureInfo.InvariantCulture);
        var changelog = $"""
            {package} ({release.PackageVersion}) stable; urgency=medium

              * See /usr/share/doc/{MainPackage}/NEWS.gz.

             -- {release.Maintainer}  {date}

            """;
        tree.AddCompressed($"usr/share/doc/{package}/changelog.gz", changelog);
        tree.AddText(
            $"usr/share/lintian/overrides/{package}",
            release.ReadTemplate($"deb/{package}.lintian-overrides")
        );
        tree.AddText(
            $"etc/needrestart/conf.d/{package}.conf",
            release.ReadTemplate("deb/needrestart.conf").Replace("@SERVICE@", service)
        );
    }
}
