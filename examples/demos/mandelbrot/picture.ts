import type { Painted, Point, Size, Tile, View } from './tiles.js';

/** Paints tiles on the canvas as they arrive, over a shifted and scaled copy of the previous view. */
export class Picture {
  private readonly context: CanvasRenderingContext2D;
  private readonly canvas: HTMLCanvasElement;
  private readonly stamp = document.createElement('canvas');
  view: View;

  constructor(canvas: HTMLCanvasElement, view: View) {
    this.canvas = canvas;
    this.context = canvas.getContext('2d', { alpha: false }) as CanvasRenderingContext2D;
    this.view = view;
  }

  get size(): Size {
    return { width: this.canvas.width, height: this.canvas.height };
  }

  /** Canvas pixels per CSS pixel. */
  get density(): number {
    return Math.min(2, devicePixelRatio || 1);
  }

  /** Resizes the canvas to match its size on the page. */
  fit(): void {
    const { width, height } = this.canvas.getBoundingClientRect();
    const before = this.copy();
    const { width: oldWidth, height: oldHeight } = this.size;
    this.canvas.width = Math.max(1, Math.round(width * this.density));
    this.canvas.height = Math.max(1, Math.round(height * this.density));
    this.context.drawImage(before, (this.canvas.width - oldWidth) / 2, (this.canvas.height - oldHeight) / 2);
  }

  /** Changes the view, and shows the existing pixels as a preview until new tiles arrive. */
  look(next: View): void {
    const before = this.copy();
    const { width, height } = this.size;
    const ratio = this.view.scale / next.scale;
    const left = width / 2 + (this.view.re - next.re) / next.scale - (width / 2) * ratio;
    const top = height / 2 + (this.view.im - next.im) / next.scale - (height / 2) * ratio;
    this.context.fillStyle = '#0b1226';
    this.context.fillRect(0, 0, width, height);
    this.context.imageSmoothingEnabled = ratio !== 1;
    this.context.drawImage(before, left, top, width * ratio, height * ratio);
    this.view = next;
  }

  paint({ x, y, side }: Tile, { points, colours }: Painted): void {
    this.stamp.width = points;
    this.stamp.height = points;
    this.stamp.getContext('2d')?.putImageData(new ImageData(colours, points, points), 0, 0);
    this.context.imageSmoothingEnabled = false;
    this.context.drawImage(this.stamp, x, y, side, side);
  }

  /** Marks a tile whose task has failed. */
  cross({ x, y, side }: Tile): void {
    const { context } = this;
    context.save();
    context.beginPath();
    context.rect(x, y, side, side);
    context.clip();
    context.fillStyle = '#2a0d12';
    context.fillRect(x, y, side, side);
    context.strokeStyle = '#ff6b5e';
    context.lineWidth = 2;
    context.globalAlpha = 0.45;
    context.beginPath();
    for (let at = -side; at < side; at += 9) {
      context.moveTo(x + at, y + side);
      context.lineTo(x + at + side, y);
    }
    context.stroke();
    context.globalAlpha = 1;
    context.strokeRect(x + 1, y + 1, side - 2, side - 2);
    context.restore();
  }

  /** Converts canvas coordinates to a point in the complex plane. */
  planeAt({ x, y }: Point): { re: number; im: number } {
    const { width, height } = this.size;
    return {
      re: this.view.re + (x - width / 2) * this.view.scale,
      im: this.view.im + (y - height / 2) * this.view.scale,
    };
  }

  private copy(): HTMLCanvasElement {
    const copy = document.createElement('canvas');
    copy.width = this.canvas.width;
    copy.height = this.canvas.height;
    copy.getContext('2d')?.drawImage(this.canvas, 0, 0);
    return copy;
  }
}
