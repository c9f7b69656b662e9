// Lists the visible texts with a contrast below 4.5, the minimum of WCAG 2 (1.4.3).
// In the timeline, the background of a number is the bar of its member.
(() => {
	const rgb = color => color.match(/[\d.]+/g).map(Number);
	const luminance = ([r, g, b]) => [r, g, b].map(v => (v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)
		.reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0);
	const background = e => {
		if (e.closest('.bar')) return rgb(getComputedStyle(document.querySelector('.bar .held')).fill);
		for (; e; e = e.parentElement) {
			const color = rgb(getComputedStyle(e).backgroundColor);
			if (color.length == 3 || color[3] == 1) return color;
		}
		return [255, 255, 255];
	};
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), low = new Set();
	let seen = 0;
	while (texts.nextNode()) {
		const e = texts.currentNode.parentElement;
		if (!texts.currentNode.data.trim() || !e.checkVisibility()) continue;
		seen++;
		const style = getComputedStyle(e), [a, b] = [rgb(e.closest('svg') ? style.fill : style.color), background(e)].map(luminance);
		const contrast = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
		if (contrast < 4.5) low.add(e.tagName + ' ' + texts.currentNode.data.slice(0, 30) + ': ' + contrast.toFixed(2));
	}
	return seen > 20 ? [...low] : ['only ' + seen + ' texts are visible'];
})()
