using System.Text.Json.Serialization;
using HaAgent.Features.Web.Access;
using HaAgent.Features.Web.Actions;
using HaAgent.Features.Web.Monitoring;

namespace HaAgent.Features.Web.Api;

/// <summary>The JSON types of the web page's API.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ClusterSnapshot))]
[JsonSerializable(typeof(MergedJournal))]
[JsonSerializable(typeof(LagSample[]))]
[JsonSerializable(typeof(PageAccess))]
[JsonSerializable(typeof(ActionPreview))]
[JsonSerializable(typeof(ActionRequest))]
internal sealed partial class WebJson : JsonSerializerContext;
